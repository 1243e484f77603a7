// Three-way merge of a value that two users have changed.
import { diff3Merge, diffIndices } from "node-diff3";
import type { Content } from "../api/types";
import { sameContent } from "../text/content";
import { styleOf, type TextStyle } from "./text_style";

/** Null: the value or the lines do not exist in that version. */
export type Versions = Record<"base" | "mine" | "theirs", Content | null>;
export type Side = "Theirs" | "Mine" | "Both";

export interface Conflict extends Versions {
  /** In my version. Null if the conflict concerns the whole value, which excludes the side "Both". */
  line: number | null;
}

export interface Merge {
  conflicts: Conflict[];
  result(choices: ReadonlyMap<Conflict, Side>): Content | null;
}

/** Replaces the base's lines from `start` to before `end`. */
interface Hunk {
  start: number;
  end: number;
  lines: string[];
}

function collide(first: Hunk, second: Hunk): boolean {
  if (first.end !== second.start) return first.end > second.start;
  // The place of an insertion is ambiguous if the other user added or removed lines next to it.
  const both = [first, second];
  return (
    both.some(({ start, end }) => start === end) && both.every(({ start, end, lines }) => lines.length !== end - start)
  );
}

/** diff3 also reports changes to adjacent lines as a conflict. Returns null if the changes do collide. */
function mergeAdjacent(base: string[], mine: string[], theirs: string[]): string[] | null {
  const hunks = [...diffIndices(base, mine), ...diffIndices(base, theirs)]
    .map(({ buffer1: [start, length], buffer2Content: lines }) => ({ start, end: start + length, lines }))
    .sort((a, b) => a.start - b.start || a.end - b.end);
  const parts: string[][] = [];
  let previous: Hunk | undefined;
  for (const hunk of hunks) {
    if (previous && collide(previous, hunk)) return null;
    parts.push(base.slice(previous?.end, hunk.start), hunk.lines);
    previous = hunk;
  }
  return [...parts, base.slice(previous?.end)].flat();
}

function mergeText(base: string, mine: string, theirs: string): Merge {
  // The BOM and the line endings are merged on their own, so that converting them conflicts with no line.
  const style = (part: keyof TextStyle) => styleOf(styleOf(mine)[part] === styleOf(base)[part] ? theirs : mine)[part];
  const mixed = [base, mine, theirs].some((text) => styleOf(text).endings === "mixed");
  const split = (text: string) => text.slice(styleOf(text).bom.length).split(mixed ? "\n" : /\r?\n/);
  const shown = (lines: string[]) => (lines.length ? lines.join("\n") : null);

  const parts = diff3Merge(split(mine), split(base), split(theirs)).map((region) => {
    if (region.ok) return region.ok;
    const { o, a, b, aIndex } = region.conflict;
    const sides = { Theirs: b, Mine: a, Both: [...b, ...a] };
    return mergeAdjacent(o, a, b) ?? { line: aIndex + 1, base: shown(o), mine: shown(a), theirs: shown(b), sides };
  });
  return {
    conflicts: parts.filter((part) => "sides" in part),
    result(choices) {
      const lines = parts.flatMap((part) => ("sides" in part ? part.sides[choiceFor(part, choices)] : part));
      return style("bom") + lines.join(!mixed && style("endings") === "CRLF" ? "\r\n" : "\n");
    },
  };
}

function choiceFor(conflict: Conflict, choices: ReadonlyMap<Conflict, Side>): Side {
  const side = choices.get(conflict);
  if (!side) throw new Error("Choose a version for each conflict.");
  return side;
}

export function merge({ base, mine, theirs }: Versions): Merge {
  if (sameContent(base, theirs) || sameContent(mine, theirs)) return { conflicts: [], result: () => mine };
  if (sameContent(base, mine)) return { conflicts: [], result: () => theirs };
  if (typeof base === "string" && typeof mine === "string" && typeof theirs === "string")
    return mergeText(base, mine, theirs);
  const whole = { line: null, base, mine, theirs };
  return { conflicts: [whole], result: (choices) => (choiceFor(whole, choices) === "Mine" ? mine : theirs) };
}
