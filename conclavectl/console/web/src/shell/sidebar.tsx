import { useState } from "preact/hooks";
import { post } from "../api/client";
import type { Session } from "../api/types";
import { useAction } from "../api/use_action";
import { configDrafts, hasDrafts, keyDrafts, schemaDrafts } from "../state/drafts";
import { links, rooted } from "../state/location";
import { startSession } from "../state/session";
import { useStore } from "../state/store";
import { keyText } from "../text/visible";
import { Button } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { Icon, type IconName } from "../ui/icon";
import { Badge, Failure } from "../ui/status";
import { Text } from "../ui/text";

const SECTIONS: [href: string, label: string, icon: IconName][] = [
  ["/", "Overview", "overview"],
  ["/services", "Services", "services"],
  ["/config", "Config", "config"],
  ["/locks", "Locks and elections", "lock"],
  ["/keys", "Keys", "key"],
  ["/leases", "Leases", "clock"],
  ["/usage", "Usage", "usage"],
];

function UnsavedChanges() {
  const drafts = [
    ...[...useStore(configDrafts).keys()].map((prefix) => ({ name: prefix, href: links.config(prefix) })),
    ...[...useStore(schemaDrafts).keys()].map((prefix) => ({
      name: `Schema of ${prefix}`,
      href: links.config(prefix, "schema"),
    })),
    ...[...useStore(keyDrafts).keys()].map((key) => ({ name: keyText(key), href: links.key(key) })),
  ];
  if (drafts.length === 0) return null;
  return (
    <nav class="unsaved" aria-label="Unsaved changes">
      <strong>
        <Icon name="edit" /> Unsaved changes
      </strong>
      {drafts.map(({ name, href }) => (
        <a key={href} href={href}>
          <Text value={name} />
        </a>
      ))}
    </nav>
  );
}

function Account({ session, user }: { session: Session; user: string }) {
  const [confirming, setConfirming] = useState(false);
  const action = useAction();
  const logOut = async () => {
    await post("/api/logout", {});
    startSession({ ...session, user: null, login_required: true });
  };
  return (
    <>
      <div class="account">
        <Text value={user} />
        <Button kind="small" onClick={() => (hasDrafts() ? setConfirming(true) : action.run(logOut))}>
          Log out
        </Button>
      </div>
      <Failure error={action.error} />
      {confirming && (
        <Dialog
          title="Log out?"
          confirm="Discard and log out"
          danger
          onConfirm={logOut}
          onClose={() => setConfirming(false)}
        >
          <p>Your unsaved changes will be lost.</p>
        </Dialog>
      )}
    </>
  );
}

export function Sidebar({ session, path }: { session: Session; path: string }) {
  const section = `/${path.split("/")[1]}`;
  return (
    <aside class="sidebar">
      <div class="brand">
        <img src={rooted("/assets/icon.svg")} alt="" width="28" height="28" />
        Conclave
      </div>
      <nav class="sections" aria-label="Main">
        {SECTIONS.map(([href, label, icon]) => (
          <a key={href} href={rooted(href)} aria-current={href === section ? "page" : undefined}>
            <Icon name={icon} />
            {label}
          </a>
        ))}
      </nav>
      <UnsavedChanges />
      <div class="sidebar-end">
        {session.read_only && (
          <Badge tone="neutral" icon="lock">
            Read-only
          </Badge>
        )}
        {session.user !== null && <Account session={session} user={session.user} />}
      </div>
    </aside>
  );
}
