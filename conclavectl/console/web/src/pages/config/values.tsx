import { useMemo, useState } from "preact/hooks";
import type { ConfigStatus, Content } from "../../api/types";
import { KeepEdits } from "../../editor/keep_edits";
import { type ConfigDraft, configDrafts, useDraft } from "../../state/drafts";
import { links, navigate } from "../../state/location";
import { useWritable } from "../../state/session";
import { plural } from "../../text/format";
import { shellWord } from "../../text/visible";
import { Button, Field } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Changes } from "../../ui/diff";
import { UploadButton } from "../../ui/files";
import { Empty } from "../../ui/layout";
import { Badge, Failure } from "../../ui/status";
import { changesBetween, emptyDraft, rebased, requestOf, valuesOf, versionsOf, withEdit } from "./draft";
import { Problems } from "./problems";
import { PublishDialog } from "./publish_dialog";
import { UploadDialog } from "./upload_dialog";
import { useCheck } from "./use_check";
import { Workbench } from "./workbench";

const CHECK_DELAY_MS = 400;

function AddDialog({ taken, onAdd, onClose }: { taken: string[]; onAdd: (name: string) => void; onClose: () => void }) {
  const [name, setName] = useState("");
  const add = () => {
    if (taken.includes(name)) throw new Error("A value with this name already exists.");
    onAdd(name);
  };
  return (
    <Dialog title="Add a value" confirm="Add" onConfirm={add} onClose={onClose}>
      <Field
        label="Name"
        hint="The key is the prefix followed by this name. The extension .json, .yaml, .toml, .properties or .env selects the syntax."
        placeholder="app.yaml"
        required
        value={name}
        onValue={setName}
      />
    </Dialog>
  );
}

export function Values({ status, selected }: { status: ConfigStatus; selected: string | undefined }) {
  const { prefix } = status;
  const writable = useWritable();
  const [draft, setDraft] = useDraft(configDrafts, prefix);
  const [dialog, setDialog] = useState<"add" | "discard">();
  const [reviewed, setReviewed] = useState<ConfigDraft>();
  const [refusedRevision, setRefusedRevision] = useState<number>();
  const [uploaded, setUploaded] = useState<File[]>();
  const request = useMemo(() => draft && requestOf(prefix, draft, false), [prefix, draft?.edits]);
  const check = useCheck("/api/config/check", request, CHECK_DELAY_MS);

  const working = draft ?? emptyDraft(status);
  const values = valuesOf(working);
  const problems = check.result?.problems ?? [];
  const theirs = changesBetween(working.base, status.values);
  const conflict =
    draft &&
    (theirs.length > 0 || refusedRevision === draft.basedOn || (!check.pending && check.error?.status === 409));
  const unrecorded = status.live ? status.drift.length > 0 : status.values.length > 0;

  // Reads the store, because two edits can arrive between renders.
  const edit = (name: string, content: Content | null | undefined) =>
    setDraft(withEdit(configDrafts.value.get(prefix) ?? emptyDraft(status), name, content));
  const add = (name: string) => {
    edit(name, "");
    navigate(links.configValue(prefix, name));
  };
  const rebase = (merged: ConfigDraft["edits"]) => {
    setRefusedRevision(undefined);
    setDraft(rebased(working, status, merged));
  };
  return (
    <>
      {conflict && !reviewed && (
        <KeepEdits
          title="The config was changed while you were editing"
          versions={() => versionsOf(working, status)}
          onMerged={rebase}
        >
          <Changes changes={theirs} ifNone="The text of the values is the same." />
        </KeepEdits>
      )}
      {values.length > 0 ? (
        <Workbench
          prefix={prefix}
          values={values}
          selected={selected}
          problems={problems}
          onEdit={writable ? edit : undefined}
        />
      ) : (
        <Empty
          icon="config"
          title="This prefix has no values"
          command={`config publish ${shellWord(prefix)} app.yaml -m "First release"`}
        >
          {writable
            ? "Add a value or upload files below, or publish files from the command line."
            : "Publish files from the command line."}
        </Empty>
      )}
      <Problems problems={problems} hint="For a template, you can skip the syntax check when you publish." />
      {!conflict && <Failure error={check.error} />}
      {writable && (
        <div class="toolbar">
          <div class="actions">
            <Button onClick={() => setDialog("add")}>Add value</Button>
            <UploadButton multiple onFiles={setUploaded} />
          </div>
          <div class="actions">
            {status.canary && <span class="muted">Promote or abort the canary before publishing.</span>}
            {draft && (
              <Badge tone="warning" icon="edit">
                {plural(draft.edits.size, "unpublished change")}
              </Badge>
            )}
            {draft && <Button onClick={() => setDialog("discard")}>Discard</Button>}
            <Button
              kind="primary"
              disabled={!(draft || unrecorded) || conflict || status.canary !== null}
              onClick={() => setReviewed(working)}
            >
              Review and publish
            </Button>
          </div>
        </div>
      )}
      {dialog === "add" && (
        <AddDialog taken={values.map((value) => value.name)} onAdd={add} onClose={() => setDialog(undefined)} />
      )}
      {uploaded && (
        <UploadDialog files={uploaded} values={values} onEdit={edit} onClose={() => setUploaded(undefined)} />
      )}
      {dialog === "discard" && (
        <Dialog
          title="Discard your changes?"
          confirm="Discard"
          danger
          onConfirm={() => setDraft(undefined)}
          onClose={() => setDialog(undefined)}
        >
          <p>Your edits have not been published. The editor returns to the live values.</p>
        </Dialog>
      )}
      {reviewed && (
        <PublishDialog
          prefix={prefix}
          draft={reviewed}
          onMessage={(message) => setDraft(draft && { ...draft, message })}
          onPublished={() => setDraft(undefined)}
          onConflict={() => setRefusedRevision(reviewed.basedOn)}
          onClose={() => setReviewed(undefined)}
        />
      )}
    </>
  );
}
