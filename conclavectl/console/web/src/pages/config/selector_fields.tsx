import type { CanarySelector } from "../../api/types";
import { Field } from "../../ui/controls";

export interface SelectorText {
  percent: string;
  labels: string;
}

export function labelsOf(labels: string): CanarySelector["labels"] {
  const entries = new Map<string, string>();
  for (const pair of labels.split(",").filter((part) => part.trim())) {
    const [, name, value = ""] = pair.trim().match(/^([^=]+?)\s*=\s*(.*)$/) ?? [];
    if (!name) throw new Error(`The label "${pair.trim()}" must have the form NAME=VALUE.`);
    if (entries.has(name)) throw new Error(`The label "${name}" is given twice.`);
    entries.set(name, value);
  }
  return Object.fromEntries(entries);
}

export function selectorOf(percent: string, labels: CanarySelector["labels"]): CanarySelector {
  if (!percent && Object.keys(labels).length === 0) throw new Error("A canary needs a percentage, labels or both.");
  return { percent: percent ? Number(percent) : null, labels };
}

export function SelectorFields({ value, onValue }: { value: SelectorText; onValue: (value: SelectorText) => void }) {
  return (
    <div class="field-row">
      <Field
        label="Percentage"
        hint="Among few instances, it may select none. Empty: all that have the labels."
        type="number"
        min={1}
        max={100}
        value={value.percent}
        onValue={(percent) => onValue({ ...value, percent })}
      />
      <Field
        label="Labels"
        hint="NAME=VALUE pairs, separated by commas. Optional."
        placeholder="zone=eu-1"
        value={value.labels}
        onValue={(labels) => onValue({ ...value, labels })}
      />
    </div>
  );
}
