import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Content } from "../api/types";
import { useAction } from "../api/use_action";
import { bytesOf } from "../text/content";
import { formatBytes, plural } from "../text/format";
import { visible } from "../text/visible";
import { Button, Choice } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { Card } from "../ui/layout";
import { Failure, Notice } from "../ui/status";
import { Text } from "../ui/text";
import { type Conflict, merge, type Side, type Versions } from "./merge";

interface Resolution {
  conflicts: { title: string; conflict: Conflict }[];
  apply(choices: ReadonlyMap<Conflict, Side>): void;
}

function Version({ label, content, kept }: { label: string; content: Content | null; kept?: boolean }) {
  return (
    <div class={kept ? "kept" : undefined}>
      <div class="stat-label">{label}</div>
      {typeof content === "string" ? (
        <div class="mono">
          <Text value={content} multiline />
        </div>
      ) : (
        <p class="muted">{content ? `Binary content, ${formatBytes(bytesOf(content).length)}` : "Not present"}</p>
      )}
    </div>
  );
}

function ConflictDialog({ conflicts, apply, onClose }: Resolution & { onClose: () => void }) {
  const [choices, setChoices] = useState<ReadonlyMap<Conflict, Side>>(new Map());
  return (
    <Dialog
      title={`Resolve ${plural(conflicts.length, "conflict")}`}
      confirm="Merge"
      wide
      disabled={choices.size < conflicts.length}
      onConfirm={() => apply(choices)}
      onClose={onClose}
    >
      <p>You both changed these parts. Choose what to keep; all other changes are merged. You can edit the result.</p>
      {conflicts.map(({ title, conflict }) => {
        const side = choices.get(conflict);
        const sides: Side[] = conflict.line === null ? ["Theirs", "Mine"] : ["Theirs", "Mine", "Both"];
        const choose = (chosen: Side) => setChoices((old) => new Map(old).set(conflict, chosen));
        return (
          <Card
            key={title}
            title={title}
            actions={<Choice label={title} options={sides} value={side} onValue={choose} />}
          >
            <div class="versions">
              <Version label="Before" content={conflict.base} />
              <Version label="Theirs" content={conflict.theirs} kept={side && side !== "Mine"} />
              <Version label="Mine" content={conflict.mine} kept={side && side !== "Theirs"} />
            </div>
          </Card>
        );
      })}
    </Dialog>
  );
}

interface KeepEditsProps {
  title: string;
  /** The edited values by name. An error that it throws is shown. */
  versions: () => [string, Versions][];
  /** The function from the time of the click is called, so that a still newer change is not taken as merged. */
  onMerged: (merged: Map<string, Content | null>) => void;
  /** What the other user changed. */
  children: ComponentChildren;
}

/** Reports a concurrent change, and offers to merge it with the user's edits. */
export function KeepEdits({ title, versions, onMerged, children }: KeepEditsProps) {
  const action = useAction();
  const [resolution, setResolution] = useState<Resolution>();
  const keep = async () => {
    const merges = versions().map(([name, three]) => ({ name, ...merge(three) }));
    const conflicts = merges.flatMap(({ name, conflicts }) =>
      conflicts.map((conflict) => ({
        title: visible(name) + (conflict.line ? `, line ${conflict.line}` : ""),
        conflict,
      })),
    );
    const apply: Resolution["apply"] = (choices) =>
      onMerged(new Map(merges.map(({ name, result }) => [name, result(choices)])));
    if (conflicts.length) setResolution({ conflicts, apply });
    else apply(new Map());
  };
  return (
    <>
      <Notice tone="warning" title={title} actions={<Button onClick={() => action.run(keep)}>Keep my edits</Button>}>
        <p>
          Your edits have not been saved. Keeping them merges them with the change below. Where you both changed the
          same lines, you choose.
        </p>
        {children}
      </Notice>
      <Failure error={action.error} />
      {resolution && <ConflictDialog {...resolution} onClose={() => setResolution(undefined)} />}
    </>
  );
}
