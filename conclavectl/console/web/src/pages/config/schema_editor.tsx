import { useState } from "preact/hooks";
import { write } from "../../api/client";
import type { ConfigSchema, ConfigStatus, Content } from "../../api/types";
import { useAction } from "../../api/use_action";
import { Editor } from "../../editor/editor";
import { KeepEdits } from "../../editor/keep_edits";
import { JSON_LANGUAGE } from "../../editor/languages";
import type { SchemaDraft } from "../../state/drafts";
import { visible } from "../../text/visible";
import { Button, Checkbox, Field } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Diff } from "../../ui/diff";
import { readFile, UploadButton } from "../../ui/files";
import { Card } from "../../ui/layout";
import { Failure } from "../../ui/status";
import { toast } from "../../ui/toast";
import { MAX_CONFIG_BYTES } from "./draft";

interface SchemaEditorProps {
  status: ConfigStatus;
  draft: SchemaDraft;
  onDraft: (draft: SchemaDraft | undefined) => void;
}

function SchemaDiff({ before, after }: Record<"before" | "after", Pick<ConfigSchema, "document" | "text"> | null>) {
  return (
    <Card title={after ? `Schema of ${visible(after.document) || "all values"}` : "Removed"}>
      <Diff before={before?.text ?? ""} after={after?.text ?? ""} />
    </Card>
  );
}

function Conflict({ status: { schema }, draft, onDraft }: SchemaEditorProps) {
  const { base } = draft;
  const accept = (merged: Map<string, Content | null>) => {
    const [document, text] = merged.values();
    onDraft(typeof text === "string" && typeof document === "string" ? { base: schema, document, text } : undefined);
  };
  return (
    <KeepEdits
      title="The schema was changed while you were editing"
      versions={() => [
        ["Document", { base: base?.document ?? null, mine: draft.document, theirs: (schema ?? draft).document }],
        ["Schema", { base: base?.text ?? null, mine: draft.text, theirs: schema?.text ?? null }],
      ]}
      onMerged={accept}
    >
      <SchemaDiff before={base} after={schema} />
    </KeepEdits>
  );
}

function SaveDialog({ status: { prefix }, draft, onDraft, onClose }: SchemaEditorProps & { onClose: () => void }) {
  const [force, setForce] = useState(false);
  const save = async () => {
    await write("/api/config/schema", { prefix, ...draft, force });
    toast("Saved the schema");
    onDraft(undefined);
  };
  return (
    <Dialog title="Save the schema?" confirm="Save" wide onConfirm={save} onClose={onClose}>
      <p>It applies to every later release, rollback and promotion.</p>
      <SchemaDiff before={draft.base} after={draft} />
      <Checkbox label="Save it even if the current values violate it" checked={force} onValue={setForce} />
    </Dialog>
  );
}

export function SchemaEditor(props: SchemaEditorProps) {
  const { status, draft, onDraft } = props;
  const action = useAction();
  const [dialog, setDialog] = useState<"save" | "discard">();
  const conflict = JSON.stringify(status.schema) !== JSON.stringify(draft.base);
  const upload = async (file: File) => {
    const text = await readFile(file, MAX_CONFIG_BYTES);
    if (typeof text !== "string") throw new Error(`The file ${file.name} is not UTF-8 text.`);
    onDraft({ ...draft, text });
  };
  const cancel = () => (draft.text === (draft.base?.text ?? "") ? onDraft(undefined) : setDialog("discard"));
  return (
    <>
      {conflict && !dialog && <Conflict {...props} />}
      <Field
        label="Document"
        hint="The name of the value that the schema describes, such as app.yaml. Empty: all values as one object."
        value={draft.document}
        onValue={(document) => onDraft({ ...draft, document })}
      />
      <Failure error={action.error} />
      <Card
        title="JSON Schema"
        actions={<UploadButton kind="small" onFiles={([file]) => action.run(() => upload(file))} />}
      >
        <Editor
          label="Schema"
          text={draft.text}
          language={JSON_LANGUAGE}
          autofocus
          onChange={(text) => onDraft({ ...draft, text })}
        />
      </Card>
      <div class="actions">
        <Button kind="primary" disabled={conflict} onClick={() => setDialog("save")}>
          Review and save
        </Button>
        <Button onClick={cancel}>Cancel</Button>
      </div>
      {dialog === "save" && <SaveDialog {...props} onClose={() => setDialog(undefined)} />}
      {dialog === "discard" && (
        <Dialog
          title="Discard your changes?"
          confirm="Discard"
          danger
          onConfirm={() => onDraft(undefined)}
          onClose={() => setDialog(undefined)}
        >
          <p>The schema that you entered has not been saved.</p>
        </Dialog>
      )}
    </>
  );
}
