import { useState } from "preact/hooks";
import { write } from "../../api/client";
import type { CanarySelector, ConfigBase } from "../../api/types";
import { Dialog } from "../../ui/dialog";
import { pairs } from "../../ui/text";
import { toast } from "../../ui/toast";
import { labelsOf, SelectorFields, selectorOf } from "./selector_fields";

export interface Widening {
  base: ConfigBase;
  number: number;
  selector: CanarySelector;
}

export function WidenDialog({ base, number, selector, onClose }: Widening & { onClose: () => void }) {
  const initial = { percent: String(selector.percent ?? ""), labels: pairs(selector.labels).join(", ") };
  const [text, setText] = useState(initial);
  const widen = async () => {
    // Labels from the command line may contain commas, which the field would split.
    const labels = text.labels === initial.labels ? selector.labels : labelsOf(text.labels);
    await write("/api/config/widen", { ...base, number, canary: selectorOf(text.percent, labels) });
    toast(`Changed the instances that receive release ${number}`);
  };
  return (
    <Dialog title={`Widen the canary of release ${number}`} confirm="Apply" onConfirm={widen} onClose={onClose}>
      <p>
        Raise the percentage or remove a label to add instances. Any that are no longer selected return to the live
        values.
      </p>
      <SelectorFields value={text} onValue={setText} />
    </Dialog>
  );
}
