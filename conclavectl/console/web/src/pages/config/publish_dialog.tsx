import { useMemo, useState } from "preact/hooks";
import { asApiError, write } from "../../api/client";
import type { ConfigDraft } from "../../state/drafts";
import { visible } from "../../text/visible";
import { Checkbox, Field } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Changes } from "../../ui/diff";
import { Failure } from "../../ui/status";
import { toast } from "../../ui/toast";
import { requestOf } from "./draft";
import { Problems, Warnings } from "./problems";
import { Overwrites } from "./release_parts";
import { labelsOf, SelectorFields, selectorOf } from "./selector_fields";
import { useCheck } from "./use_check";

interface PublishDialogProps {
  prefix: string;
  draft: ConfigDraft;
  onMessage: (message: string) => void;
  onPublished: () => void;
  onConflict: () => void;
  onClose: () => void;
}

export function PublishDialog({ prefix, draft, onMessage, onPublished, onConflict, onClose }: PublishDialogProps) {
  const [skipSyntax, setSkipSyntax] = useState(false);
  const edit = useMemo(() => requestOf(prefix, draft, skipSyntax), [prefix, draft, skipSyntax]);
  const { result, error, pending } = useCheck("/api/config/check", edit);
  const invalid = result !== undefined && result.problems.length > 0;
  const [skipOffered, setSkipOffered] = useState(false);
  if (invalid && !skipOffered) setSkipOffered(true);
  const [message, setMessage] = useState(draft.message);
  const [canary, setCanary] = useState(false);
  const [selector, setSelector] = useState({ percent: "", labels: "" });

  const publish = async () => {
    const request = {
      ...edit,
      message,
      canary: canary ? selectorOf(selector.percent, labelsOf(selector.labels)) : null,
    };
    try {
      const { number, created } = await write("/api/config/publish", request);
      if (!created && !canary) toast(`These values are already live as release ${number}`);
      else toast(canary ? `Started a canary of release ${number}` : `Published release ${number}`);
      onPublished();
    } catch (thrown) {
      if (asApiError(thrown).status === 409) onConflict();
      throw thrown;
    }
  };
  const changeMessage = (text: string) => {
    setMessage(text);
    onMessage(text);
  };
  return (
    <Dialog
      title={`Publish ${visible(prefix)}`}
      confirm={canary ? "Start canary" : "Publish"}
      wide
      disabled={!result || pending || invalid}
      onConfirm={publish}
      onClose={onClose}
    >
      <Failure error={error} />
      {!result && !error && <p class="muted">Checking…</p>}
      {result && <Problems problems={result.problems} />}
      {skipOffered && (
        <Checkbox label="Skip the syntax check (for templates)" checked={skipSyntax} onValue={setSkipSyntax} />
      )}
      {result && <Warnings warnings={result.warnings} />}
      {result && <Overwrites names={result.overwritten} />}
      {result && (
        <Changes changes={result.changes} ifNone="The live keys do not change. They are recorded as a release." />
      )}
      <Field label="Message" placeholder="What changes, and why" required value={message} onValue={changeMessage} />
      <Checkbox label="Send to some instances first (canary)" checked={canary} onValue={setCanary} />
      {canary && <SelectorFields value={selector} onValue={setSelector} />}
    </Dialog>
  );
}
