import { useMemo, useState } from "preact/hooks";
import { write } from "../../api/client";
import type { Content, EncodedKey, KeyVersion } from "../../api/types";
import { useAction } from "../../api/use_action";
import { Editor } from "../../editor/editor";
import { KeepEdits } from "../../editor/keep_edits";
import { languageOf } from "../../editor/languages";
import { type KeyDraft, keyDrafts } from "../../state/drafts";
import { fromBase64, fromHex, toBase64, toHex } from "../../text/bytes";
import { bytesOf, contentOfBytes } from "../../text/content";
import { keyText } from "../../text/visible";
import { Button } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Diff } from "../../ui/diff";
import { readFile, UploadButton } from "../../ui/files";
import { Card } from "../../ui/layout";
import { Failure } from "../../ui/status";
import { toast } from "../../ui/toast";

/** In base64, this still fits a request to the backend. The cluster's own limit is usually lower. */
const MAX_UPLOAD_BYTES = 5 << 20;

const storedContent = (version: KeyVersion | null) => version && contentOfBytes(fromBase64(version.value));

/** A value that is not UTF-8 is edited in hexadecimal. */
export function draftOf(base: KeyVersion | null, content = storedContent(base) ?? ""): KeyDraft {
  return typeof content === "string"
    ? { base, encoding: "text", text: content }
    : { base, encoding: "hex", text: toHex(bytesOf(content)) };
}

function draftContent({ encoding, text }: KeyDraft): Content {
  if (encoding === "text") return text;
  const bytes = fromHex(text);
  if (!bytes) throw new Error("The value must consist of pairs of hexadecimal digits.");
  return contentOfBytes(bytes);
}

interface ConflictProps {
  draft: KeyDraft;
  current: KeyVersion | null;
  onMerged: (content: Content | null) => void;
}

function Conflict({ draft, current, onMerged }: ConflictProps) {
  const { base } = draft;
  const [before, after] = useMemo(() => [draftOf(base).text, draftOf(current).text], [base, current?.mod_revision]);
  const title = !base
    ? "This key already exists"
    : `This key was ${current ? "changed" : "deleted"} while you were editing`;
  return (
    <KeepEdits
      title={title}
      versions={() => [
        ["Value", { base: storedContent(base), mine: draftContent(draft), theirs: storedContent(current) }],
      ]}
      onMerged={(merged) => onMerged(merged.get("Value") ?? null)}
    >
      <div class="card">
        <Diff before={before} after={after} />
      </div>
    </KeepEdits>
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
      const value = toBase64(bytesOf(draftContent(draft)));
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
  const accept = (content: Content | null) => {
    action.clearError();
    onDraft(content === null ? undefined : draftOf(current ?? null, content));
  };
  const upload = (file: File) =>
    action.run(async () => onDraft(draftOf(draft.base, await readFile(file, MAX_UPLOAD_BYTES))));
  const cancel = () => (draft.text === draftOf(draft.base).text ? onDraft(undefined) : setDiscarding(true));
  return (
    <>
      {conflict && <Conflict draft={draft} current={current} onMerged={accept} />}
      {!(conflict && action.error?.status === 409) && <Failure error={action.error} />}
      <Card
        title={`${draft.base ? "Edit value" : "New value"}${hex ? " (hexadecimal)" : ""}`}
        actions={<UploadButton kind="small" onFiles={([file]) => upload(file)} />}
      >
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
