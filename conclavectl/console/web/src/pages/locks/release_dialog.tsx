import { write } from "../../api/client";
import type { Contender, Lock } from "../../api/types";
import { keyText, visible } from "../../text/visible";
import { Dialog } from "../../ui/dialog";
import { Notice } from "../../ui/status";
import { Text } from "../../ui/text";
import { toast } from "../../ui/toast";
import { clientOf } from "./lock_card";

export interface Holding {
  lock: Lock;
  holder: Contender;
}

export function ReleaseDialog({ lock, holder, onClose }: Holding & { onClose: () => void }) {
  const name = keyText(lock.name);
  const release = async () => {
    await write("/api/lock/release", { key: holder.key, token: holder.token });
    toast(`Released ${name}`);
  };
  return (
    <Dialog
      title={`Force the release of ${visible(name)}?`}
      confirm="Force release"
      danger
      onConfirm={release}
      onClose={onClose}
    >
      <p>
        The client{" "}
        <strong>
          <Text value={clientOf(holder)} />
        </strong>{" "}
        with fencing token <strong>{holder.token}</strong> loses{" "}
        {lock.kind === "election" ? "its leadership" : "the lock"}, and the next waiter takes over at once.
      </p>
      <Notice tone="warning" title="The client may still be working">
        <p>
          Until it notices the loss, both clients can act at the same time. Only resources that check fencing tokens are
          protected.
        </p>
      </Notice>
    </Dialog>
  );
}
