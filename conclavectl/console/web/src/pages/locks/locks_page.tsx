import { useState } from "preact/hooks";
import type { EncodedKey } from "../../api/types";
import { usePoll } from "../../api/use_poll";
import { links, navigate, rooted, useQuery } from "../../state/location";
import { encodeKey } from "../../text/bytes";
import { formatNumber } from "../../text/format";
import { keyText, shellWord } from "../../text/visible";
import { Button, OpenForm } from "../../ui/controls";
import { Empty, Page } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Notice } from "../../ui/status";
import { Tags } from "../../ui/text";
import { LockCard } from "./lock_card";
import { type Holding, ReleaseDialog } from "./release_dialog";

const LOCKS_PER_STEP = 20;
const ENTER_PREFIX = "To search a prefix that you may read, enter it above.";

function Prefixes({ keys }: { keys: EncodedKey[] }) {
  return <Tags values={keys.map((key) => keyText(key) || "all keys")} />;
}

export function LocksPage() {
  const query = useQuery();
  const prefix = query.has("prefix") ? query.key("prefix") : undefined;
  const polled = usePoll("/api/locks", { prefix });
  const [releasing, setReleasing] = useState<Holding>();
  const [shown, setShown] = useState(LOCKS_PER_STEP);
  const searched = polled.data?.searched ?? [];
  return (
    <Page
      title="Locks and elections"
      description={
        searched.length > 0 && (
          <span class="tags">
            Searching <Prefixes keys={searched} />
            {prefix !== "" && <a href={links.locks("")}>Search all keys</a>}
          </span>
        )
      }
      actions={
        <OpenForm
          label="Key prefix"
          button="Search"
          initial={query.text("prefix")}
          allowEmpty
          onOpen={(text) => navigate(text ? links.locks(encodeKey(text)) : rooted("/locks"))}
        />
      }
    >
      <Loaded from={polled} ifDenied={ENTER_PREFIX}>
        {({ locks, total, denied }) => (
          <>
            {denied.length > 0 && (
              <Notice tone="warning" title="Permission denied for some prefixes">
                <p>
                  You may not read <Prefixes keys={denied} />. {ENTER_PREFIX}
                </p>
              </Notice>
            )}
            {locks.length === 0 && (
              <Empty
                icon="lock"
                title="No locks or elections found"
                command={`lock ${shellWord(`${keyText(searched[0] ?? "") || "locks/"}example`)}`}
              >
                A lock is listed while a client holds it or waits for it. If yours are under another prefix, enter it
                above.
              </Empty>
            )}
            {locks.slice(0, shown).map((lock) => (
              <LockCard
                key={`${lock.kind} ${lock.name}`}
                lock={lock}
                onRelease={(holder) => setReleasing({ lock, holder })}
              />
            ))}
            {locks.length > shown && (
              <div>
                <Button onClick={() => setShown(shown + LOCKS_PER_STEP)}>
                  Show more of {formatNumber(total)} locks
                </Button>
              </div>
            )}
            {locks.length <= shown && total > locks.length && (
              <p class="muted">
                Showing {locks.length} of {formatNumber(total)}. Enter a longer prefix to see the others.
              </p>
            )}
          </>
        )}
      </Loaded>
      {releasing && <ReleaseDialog {...releasing} onClose={() => setReleasing(undefined)} />}
    </Page>
  );
}
