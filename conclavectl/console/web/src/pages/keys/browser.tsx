import { useState } from "preact/hooks";
import type { EncodedKey, KeyEntry } from "../../api/types";
import { usePoll } from "../../api/use_poll";
import { keyDrafts, setDraft } from "../../state/drafts";
import { links, navigate, useQuery } from "../../state/location";
import { useWritable } from "../../state/session";
import { encodeKey, exactText, keyBytes, normalizeKey } from "../../text/bytes";
import { plural } from "../../text/format";
import { keyText, shellWord } from "../../text/visible";
import { Button, Checkbox, Field, OpenForm } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Icon } from "../../ui/icon";
import { Card, Empty, Page } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Table } from "../../ui/table";
import { KeyName, None } from "../../ui/text";
import { crumbsAbove } from "./crumbs";
import { draftOf } from "./key_editor";

function NewKeyDialog({ initial, onClose }: { initial: string; onClose: () => void }) {
  const [name, setName] = useState(initial);
  const start = () => {
    const key = encodeKey(name);
    if (!keyDrafts.value.has(key)) setDraft(keyDrafts, key, draftOf(null));
    navigate(links.key(key));
  };
  return (
    <Dialog title="Create a key" confirm="Continue" onConfirm={start} onClose={onClose}>
      <Field label="Key" hint="The full name. You enter the value next." required value={name} onValue={setName} />
    </Dialog>
  );
}

function Entries({ prefix, entries }: { prefix: EncodedKey; entries: KeyEntry[] }) {
  const directoryLength = prefix.lastIndexOf("/") + 1;
  const name = ({ key, directory }: KeyEntry) => (
    <a class="entry" href={directory ? links.keys(key) : links.key(key)}>
      <Icon name={directory ? "folder" : "file"} />
      <KeyName value={normalizeKey(key).slice(directoryLength) || key} />
    </a>
  );
  return (
    <Card>
      <Table
        label="Keys"
        rows={entries}
        rowKey={(entry) => `${entry.directory} ${entry.key}`}
        columns={[
          { title: "Name", cell: name },
          { title: "Modified at revision", kind: "number", cell: (entry) => entry.mod_revision || <None /> },
        ]}
      />
    </Card>
  );
}

export function KeyBrowser() {
  const query = useQuery();
  const prefix = query.key("prefix");
  const from = query.key("from") || undefined;
  const flat = query.number("flat") === 1;
  const polled = usePoll("/api/keys", { prefix, from, flat: flat ? 1 : undefined });
  const writable = useWritable();
  const [creating, setCreating] = useState(false);
  const typed = exactText(keyBytes(prefix)) ?? "";
  return (
    <Page
      title={keyText(prefix) || "Keys"}
      crumbs={prefix ? crumbsAbove(prefix) : []}
      description={polled.data ? plural(polled.data.count, "key") : "\u00a0"}
      actions={
        writable && (
          <Button kind="primary" onClick={() => setCreating(true)}>
            Create key
          </Button>
        )
      }
    >
      <div class="toolbar">
        <OpenForm
          label="Key prefix"
          button="Browse"
          initial={typed}
          allowEmpty
          onOpen={(text) => navigate(links.keys(encodeKey(text), flat))}
        />
        <Checkbox
          label="Group by directory"
          checked={!flat}
          onValue={(grouped) => navigate(links.keys(prefix, !grouped))}
        />
      </div>
      <Loaded from={polled} ifDenied="To browse a prefix that you may read, enter it above.">
        {({ entries, next }) => (
          <>
            {entries.length > 0 ? (
              <Entries prefix={prefix} entries={entries} />
            ) : from || next ? (
              <Empty icon="key" title="No keys on this page" />
            ) : (
              <Empty
                icon="key"
                title={prefix ? "No keys have this prefix" : "There are no keys yet"}
                command={`put ${shellWord(`${typed}greeting`)} hello`}
              >
                Keys appear here as soon as a client stores them.
              </Empty>
            )}
            {(from || next) && (
              <nav class="pager" aria-label="Pages">
                {from && (
                  <a class="button" href={links.keys(prefix, flat)}>
                    First page
                  </a>
                )}
                {next && (
                  <a class="button" href={links.keys(prefix, flat, next)}>
                    Next
                  </a>
                )}
              </nav>
            )}
          </>
        )}
      </Loaded>
      {creating && <NewKeyDialog initial={typed} onClose={() => setCreating(false)} />}
    </Page>
  );
}
