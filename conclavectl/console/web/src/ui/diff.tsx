import { structuredPatch } from "diff";
import { useMemo, useState } from "preact/hooks";
import type { ConfigChange } from "../api/types";
import { plural } from "../text/format";
import { Button } from "./controls";
import { Badge, type Tone } from "./status";
import { Text } from "./text";

const DIFF_TIMEOUT_MS = 500;
const LINES_PER_STEP = 500;

interface Line {
  kind: "added" | "removed" | "context" | "note";
  text: string;
  before?: number;
  after?: number;
}

function compare(before: string, after: string): Line[] {
  const patch = structuredPatch("", "", before, after, "", "", { context: 3, timeout: DIFF_TIMEOUT_MS });
  if (!patch) {
    return [
      { kind: "note", text: "Too many differences to align. Both versions are shown in full." },
      ...before.split("\n").map((text, index): Line => ({ kind: "removed", text, before: index + 1 })),
      ...after.split("\n").map((text, index): Line => ({ kind: "added", text, after: index + 1 })),
    ];
  }
  const lines: Line[] = [];
  for (const hunk of patch.hunks) {
    let { oldStart, newStart } = hunk;
    if (lines.length > 0) lines.push({ kind: "note", text: "⋯" });
    for (const line of hunk.lines) {
      const text = line.slice(1);
      if (line[0] === "+") lines.push({ kind: "added", text, after: newStart++ });
      else if (line[0] === "-") lines.push({ kind: "removed", text, before: oldStart++ });
      else if (line[0] === " ") lines.push({ kind: "context", text, before: oldStart++, after: newStart++ });
      else if (before && after && before.endsWith("\n") !== after.endsWith("\n")) lines.push({ kind: "note", text });
    }
  }
  return lines;
}

const SIGNS = { added: "+", removed: "−", context: "", note: "" };

export function Diff({ before, after }: { before: string; after: string }) {
  const lines = useMemo(() => compare(before, after), [before, after]);
  const [limit, setLimit] = useState(LINES_PER_STEP);
  // Carriage returns are noise unless the line endings differ.
  const allCrlf = !/(?<!\r)\n/.test(before) && !/(?<!\r)\n/.test(after);
  if (lines.length === 0)
    return <p class="padded muted">{before ? "The text is unchanged." : "The value is empty."}</p>;
  return (
    <div class="diff">
      {lines.slice(0, limit).map((line, index) => (
        <div key={index} class={`diff-line ${line.kind}`}>
          <span class="diff-number">{line.before}</span>
          <span class="diff-number">{line.after}</span>
          <span class="diff-sign">{SIGNS[line.kind]}</span>
          <Text value={allCrlf ? line.text.replace(/\r$/, "") : line.text} multiline />
        </div>
      ))}
      {lines.length > limit && (
        <div class="padded">
          <Button kind="small" onClick={() => setLimit(limit + LINES_PER_STEP)}>
            Show more ({plural(lines.length - limit, "line")} left)
          </Button>
        </div>
      )}
    </div>
  );
}

const CHANGE_TONES: Record<ConfigChange["kind"], Tone> = { added: "good", changed: "info", removed: "bad" };
const CHANGE_ICONS = { added: "plus", changed: "edit", removed: "neutral" } as const;

export function Changes({ changes, ifNone }: { changes: ConfigChange[]; ifNone: string }) {
  if (changes.length === 0) return <p class="muted">{ifNone}</p>;
  return (
    <div class="stack">
      {changes.map(({ name, kind, before, after, encrypted }) => (
        <section key={name} class="card change">
          <header>
            <h3 class="mono">
              <Text value={name} />
            </h3>
            <Badge tone={CHANGE_TONES[kind]} icon={CHANGE_ICONS[kind]}>
              {kind}
            </Badge>
          </header>
          {encrypted ? (
            <p class="padded muted">Encrypted value {kind}.</p>
          ) : (before === null && kind !== "added") || (after === null && kind !== "removed") ? (
            <p class="padded muted">Binary content cannot be compared.</p>
          ) : (
            <Diff before={before ?? ""} after={after ?? ""} />
          )}
        </section>
      ))}
    </div>
  );
}
