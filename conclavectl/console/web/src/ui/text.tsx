import type { EncodedKey } from "../api/types";
import { formatDuration } from "../text/format";
import { escapeCharacter, INVISIBLE, keyText } from "../text/visible";

/** Text from the cluster. Invisible characters appear as escapes, and its direction cannot affect its neighbours. */
export function Text({ value, multiline }: { value: string; multiline?: boolean }) {
  const show = (part: string, index: number) =>
    index % 2 === 0 || (multiline && (part === "\n" || part === "\t")) ? (
      part
    ) : (
      <span class="escape">{escapeCharacter(part)}</span>
    );
  return <bdi dir="ltr">{value.split(INVISIBLE).map(show)}</bdi>;
}

export function KeyName({ value }: { value: EncodedKey }) {
  return <Text value={keyText(value)} />;
}

export function None() {
  return <span class="muted">–</span>;
}

export function Optional({ value }: { value: string }) {
  return value ? <Text value={value} /> : <None />;
}

export function Tags({ values, limit = Infinity }: { values: string[]; limit?: number }) {
  if (values.length === 0) return <None />;
  return (
    <span class="tags">
      {values.slice(0, limit).map((value) => (
        <span key={value} class="tag">
          <Text value={value} />
        </span>
      ))}
      {values.length > limit && <span class="muted">+{values.length - limit} more</span>}
    </span>
  );
}

export const pairs = (labels: Record<string, string>): string[] =>
  Object.entries(labels).map(([name, value]) => `${name}=${value}`);

export function Ago({ ms }: { ms: number | null }) {
  const date = new Date(ms || Number.NaN);
  if (Number.isNaN(date.getTime())) return <None />;
  return (
    <time dateTime={date.toISOString()} title={date.toLocaleString()}>
      {formatDuration(Date.now() - date.getTime())} ago
    </time>
  );
}
