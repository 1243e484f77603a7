import { useState } from "preact/hooks";
import { write } from "../../api/client";
import type { EncodedKey, KeyVersion } from "../../api/types";
import { usePoll } from "../../api/use_poll";
import { keyDrafts, useDraft } from "../../state/drafts";
import { links, useQuery } from "../../state/location";
import { useWritable } from "../../state/session";
import { keyText, shellWord, visible } from "../../text/visible";
import { Button } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Empty, Stat } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { toast } from "../../ui/toast";
import { draftOf, KeyEditor } from "./key_editor";
import { KeyFrame } from "./key_frame";
import { ReleaseNotice } from "./release_notice";
import { ValueView } from "./value_view";

function DeleteDialog({ name, version, onClose }: { name: EncodedKey; version: KeyVersion; onClose: () => void }) {
  const remove = async () => {
    await write("/api/key/delete", { key: name, mod_revision: version.mod_revision });
    toast(`Deleted ${keyText(name)}`);
  };
  return (
    <Dialog title={`Delete ${visible(keyText(name))}?`} confirm="Delete" danger onConfirm={remove} onClose={onClose}>
      <p>
        Clients that watch the key are notified at once. It is deleted only if it has not changed since revision{" "}
        {version.mod_revision}.
      </p>
    </Dialog>
  );
}

function Facts({ version }: { version: KeyVersion }) {
  return (
    <div class="stats compact">
      <Stat label="Version">{version.version}</Stat>
      <Stat label="Created at revision">{version.create_revision}</Stat>
      <Stat label="Modified at revision">{version.mod_revision}</Stat>
      <Stat label="Lease">
        {version.lease ? (
          <a class="mono" href={links.lease(version.lease)}>
            {version.lease}
          </a>
        ) : (
          "None"
        )}
      </Stat>
    </div>
  );
}

export function KeyPage() {
  const key = useQuery().key("key");
  const polled = usePoll("/api/key", { key });
  const writable = useWritable();
  const [draft, setDraft] = useDraft(keyDrafts, key);
  const [deleting, setDeleting] = useState<KeyVersion>();
  const version = polled.data?.current;
  const actions = writable && !draft && version !== undefined && (
    <>
      {version && <Button onClick={() => setDeleting(version)}>Delete</Button>}
      <Button kind="primary" onClick={() => setDraft(draftOf(version))}>
        {version ? "Edit" : "Create"}
      </Button>
    </>
  );
  return (
    <KeyFrame name={key} tab="value" actions={actions}>
      {writable && <ReleaseNotice name={key} />}
      <Loaded from={polled}>
        {({ current }) => (
          <>
            {current && <Facts version={current} />}
            {!draft && current && <ValueView title="Value" name={keyText(key)} value={current.value} />}
            {!draft && !current && (
              <Empty icon="key" title="This key does not exist" command={`put ${shellWord(keyText(key))} VALUE`} />
            )}
          </>
        )}
      </Loaded>
      {draft && <KeyEditor name={key} draft={draft} current={version} onDraft={setDraft} />}
      {deleting && <DeleteDialog name={key} version={deleting} onClose={() => setDeleting(undefined)} />}
    </KeyFrame>
  );
}
