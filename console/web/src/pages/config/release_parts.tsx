import type { Release } from "../../api/types";
import { Badge } from "../../ui/status";
import { Ago, Text } from "../../ui/text";

const STATES = {
  live: { tone: "good" },
  canary: { tone: "info", icon: "flag" },
  superseded: { tone: "neutral" },
  aborted: { tone: "bad" },
} as const;

export function ReleaseState({ release: { state } }: { release: Release }) {
  return <Badge {...STATES[state]}>{state}</Badge>;
}

export function Byline({ release }: { release: Release }) {
  return (
    <p class="muted">
      <Text value={release.author || "unknown author"} />, <Ago ms={release.time_ms} />
      {release.rollback_of !== null && `, restores release ${release.rollback_of}`}
    </p>
  );
}
