import { useState } from "preact/hooks";
import { write } from "../../api/client";
import type { Instance, Overridden } from "../../api/types";
import { visible } from "../../text/visible";
import { Checkbox, Field } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { toast } from "../../ui/toast";

export function WeightDialog({
  service,
  instance,
  onSaved,
  onClose,
}: {
  service: string;
  instance: Instance;
  onSaved: (result: Overridden) => void;
  onClose: () => void;
}) {
  const [weight, setWeight] = useState(String(instance.weight));
  const [reset, setReset] = useState(false);
  const save = async () => {
    const result = await write("/api/instance/weight", {
      service,
      id: instance.id,
      weight: reset ? null : Number(weight),
    });
    onSaved(result);
    toast(`${reset ? "Reset" : "Set"} the weight of ${instance.id}`);
  };
  return (
    <Dialog title={`Set the weight of ${visible(instance.id)}`} confirm="Set weight" onConfirm={save} onClose={onClose}>
      {!reset && (
        <Field
          label="Weight"
          hint="The instance's relative share of requests, from 0 (none) to 65535."
          type="number"
          min={0}
          max={65535}
          required
          value={weight}
          onValue={setWeight}
        />
      )}
      <Checkbox label="Use the value that the instance registered with" checked={reset} onValue={setReset} />
    </Dialog>
  );
}
