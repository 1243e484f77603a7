import type { Release } from "../../api/types";
import { Badge, Notice } from "../../ui/status";
import { Ago, Tags, Text } from "../../ui/text";

const STATES = {
  live: { tone: "good" },
  canary: { tone: "info", icon: "flag" },
  superseded: { tone: "neutral" },
  aborted: { tone: "bad" },
} as const;

export function ReleaseState({ release: { state } }: { release: Release }) {
  return <Badge {...STATES[state]}>{state}</Badge>;
}

export function Overwrites({ names }: { names: string[] }) {
  if (names.length === 0) return null;
  return (
    <Notice tone="warning" title="This overwrites changes that were written directly">
      <Tags values={names} />
      <p>They are in no release. The overwritten values are saved, and shown with the new release.</p>
    </Notice>
  );
}

export function Byline({ release }: { release: Release }) {
  return (
    <p class="muted">
      <Text value={release.author || "unknown author"} />, <Ago ms={release.time_ms} />
      {release.rollback_of !== null && `, restores release ${release.rollback_of}`}
    </p>
  );
}
