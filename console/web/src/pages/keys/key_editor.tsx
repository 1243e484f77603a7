import { useMemo, useState } from "preact/hooks";
import { write } from "../../api/client";
import type { EncodedKey, KeyVersion } from "../../api/types";
import { useAction } from "../../api/use_action";
import { Editor } from "../../editor/editor";
import { languageOf } from "../../editor/languages";
import { type KeyDraft, keyDrafts } from "../../state/drafts";
import { exactText, fromBase64, fromHex, toBase64, toHex, utf8 } from "../../text/bytes";
import { keyText } from "../../text/visible";
import { Button } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Diff } from "../../ui/diff";
import { Card } from "../../ui/layout";
import { Failure, Notice } from "../../ui/status";
import { toast } from "../../ui/toast";

/** A value that is not UTF-8 is edited in hexadecimal. */
export function draftOf(base: KeyVersion | null): KeyDraft {
  const bytes = fromBase64(base?.value ?? "");
  const text = exactText(bytes);
  return text === null ? { base, encoding: "hex", text: toHex(bytes) } : { base, encoding: "text", text };
}

function Conflict({
  base,
  current,
  onAccept,
}: {
  base: KeyVersion | null;
  current: KeyVersion | null;
  onAccept: () => void;
}) {
  const [before, after] = useMemo(() => [draftOf(base).text, draftOf(current).text], [base, current?.mod_revision]);
  const title = !base
    ? "This key already exists"
    : `This key was ${current ? "changed" : "deleted"} while you were editing`;
  return (
    <Notice tone="warning" title={title} actions={<Button onClick={onAccept}>Keep my text</Button>}>
      <p>
        Your text has not been saved. Merge what you need into it, then choose “Keep my text” to save over the change
        below.
      </p>
      <div class="card">
        <Diff before={before} after={after} />
      </div>
    </Notice>
  );
}

interface KeyEditorProps {
  name: EncodedKey;
  draft: KeyDraft;
  /** Undefined while it is unknown. */
  current: KeyVersion | null | undefined;
  onDraft: (draft: KeyDraft | undefined) => void;
}

export function KeyEditor({ name, draft, current, onDraft }: KeyEditorProps) {
  const action = useAction();
  const [discarding, setDiscarding] = useState(false);
  const hex = draft.encoding === "hex";
  const basedOn = draft.base?.mod_revision ?? 0;
  const conflict = current !== undefined && (current?.mod_revision ?? 0) !== basedOn && !action.busy;

  const save = () =>
    action.run(async () => {
      const bytes = hex ? fromHex(draft.text) : utf8(draft.text);
      if (!bytes) throw new Error("The value must consist of pairs of hexadecimal digits.");
      const value = toBase64(bytes);
      const { revision } = await write("/api/key/put", { key: name, value, mod_revision: basedOn });
      toast(`Saved at revision ${revision}`);
      // Text that was typed during the request remains a draft.
      const now = keyDrafts.value.get(name);
      const saved = {
        create_revision: revision,
        version: 1,
        lease: null,
        ...draft.base,
        value,
        mod_revision: revision,
      };
      onDraft(now && now.text !== draft.text ? { ...now, base: saved } : undefined);
    });
  const accept = () => {
    action.clearError();
    onDraft({ ...draft, base: current ?? null });
  };
  const cancel = () => (draft.text === draftOf(draft.base).text ? onDraft(undefined) : setDiscarding(true));
  return (
    <>
      {conflict && <Conflict base={draft.base} current={current} onAccept={accept} />}
      {!(conflict && action.error?.status === 409) && <Failure error={action.error} />}
      <Card title={`${draft.base ? "Edit value" : "New value"}${hex ? " (hexadecimal)" : ""}`}>
        <Editor
          label="Value"
          text={draft.text}
          language={hex ? undefined : languageOf(keyText(name))}
          autofocus
          onChange={(text) => onDraft({ ...draft, text })}
        />
        <footer>
          <span class="muted">
            {draft.base
              ? `Saved only if the key is still at revision ${basedOn}.`
              : "Saved only if the key does not exist."}
          </span>
          <div class="actions">
            <Button onClick={cancel}>Cancel</Button>
            <Button kind="primary" disabled={action.busy || conflict} onClick={save}>
              Save
            </Button>
          </div>
        </footer>
      </Card>
      {discarding && (
        <Dialog
          title="Discard your changes?"
          confirm="Discard"
          danger
          onConfirm={() => onDraft(undefined)}
          onClose={() => setDiscarding(false)}
        >
          <p>The text that you entered has not been saved.</p>
        </Dialog>
      )}
    </>
  );
}
