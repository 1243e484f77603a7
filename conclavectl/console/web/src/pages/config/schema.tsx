import { useState } from "preact/hooks";
import { write } from "../../api/client";
import type { ConfigSchema, ConfigStatus } from "../../api/types";
import { Editor } from "../../editor/editor";
import { JSON_LANGUAGE } from "../../editor/languages";
import { schemaDrafts, useDraft } from "../../state/drafts";
import { useWritable } from "../../state/session";
import { shellWord, visible } from "../../text/visible";
import { Button } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { DownloadButton } from "../../ui/files";
import { Card, Empty } from "../../ui/layout";
import { Notice } from "../../ui/status";
import { toast } from "../../ui/toast";
import { SchemaEditor } from "./schema_editor";

function RemoveDialog({ prefix, base, onClose }: { prefix: string; base: ConfigSchema; onClose: () => void }) {
  const remove = async () => {
    await write("/api/config/schema", { prefix, base, remove: true });
    toast("Removed the schema");
  };
  return (
    <Dialog title="Remove the schema?" confirm="Remove" danger onConfirm={remove} onClose={onClose}>
      <p>
        Later releases are checked only for syntax. Schemas have no history, so download this one if you may need it.
      </p>
    </Dialog>
  );
}

export function Schema({ status }: { status: ConfigStatus }) {
  const { schema, prefix } = status;
  const writable = useWritable();
  const [draft, setDraft] = useDraft(schemaDrafts, prefix);
  const [removing, setRemoving] = useState<ConfigSchema>();
  if (draft) return <SchemaEditor status={status} draft={draft} onDraft={setDraft} />;
  const edit = () => setDraft({ base: schema, document: schema?.document ?? "", text: schema?.text ?? "" });
  return (
    <>
      {schema?.coerce && (
        <Notice tone="info" title="This schema converts types">
          <p>
            It was stored by Conclave 0.2.0 or with --coerce, and accepts a single YAML value as a list, for example.
            Once you save it here, documents are checked with their own types.
          </p>
        </Notice>
      )}
      {!!schema?.inherits.length && (
        <Notice tone="info" title="This schema describes merged layers">
          <p>Releases are checked over the live keys of {schema.inherits.map((layer) => visible(layer)).join(", ")}.</p>
        </Notice>
      )}
      {schema ? (
        <Card
          title={schema.document ? `Schema of ${visible(schema.document)}` : "Schema"}
          actions={<DownloadButton name="schema.json" content={schema.text} />}
        >
          <Editor label="Schema" text={schema.text} language={JSON_LANGUAGE} />
        </Card>
      ) : (
        <Empty
          icon="file"
          title="This prefix has no schema"
          command={`config schema set ${shellWord(prefix)} schema.json --document app.yaml`}
        >
          With a JSON Schema, invalid values are refused before they are published.
        </Empty>
      )}
      {writable && (
        <div class="actions">
          <Button kind="primary" onClick={edit}>
            {schema ? "Edit schema" : "Set schema"}
          </Button>
          {schema && <Button onClick={() => setRemoving(schema)}>Remove schema</Button>}
        </div>
      )}
      {removing && <RemoveDialog prefix={prefix} base={removing} onClose={() => setRemoving(undefined)} />}
    </>
  );
}
