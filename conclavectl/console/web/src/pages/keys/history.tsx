import { usePoll } from "../../api/use_poll";
import { links, useQuery } from "../../state/location";
import { keyText } from "../../text/visible";
import { Empty } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { KeyFrame } from "./key_frame";
import { ValueView } from "./value_view";

const ENDINGS = {
  created: "This is the first version since the key was created.",
  compacted: "Older versions were removed by compaction.",
  more: "",
};

export function KeyHistoryPage() {
  const query = useQuery();
  const key = query.key("key");
  const before = query.number("before") || undefined;
  const polled = usePoll("/api/key/history", { key, before });
  return (
    <KeyFrame name={key} tab="history">
      <Loaded from={polled}>
        {({ versions, end }) => (
          <>
            {versions.length === 0 && (
              <Empty icon="clock" title="No versions to show">
                {end === "compacted" ? ENDINGS.compacted : "History is available while a key exists."}
              </Empty>
            )}
            {versions.map(({ version, mod_revision: revision, value }) => (
              <ValueView
                key={revision}
                title={
                  <>
                    Version {version} <span class="tag">revision {revision}</span>
                  </>
                }
                name={keyText(key)}
                value={value}
              />
            ))}
            <nav class="pager" aria-label="Pages">
              {versions.length > 0 && <span class="muted">{ENDINGS[end]}</span>}
              {before && (
                <a class="button" href={links.keyHistory(key)}>
                  Newest
                </a>
              )}
              {end === "more" && (
                <a class="button" href={links.keyHistory(key, versions.at(-1)?.mod_revision)}>
                  Older
                </a>
              )}
            </nav>
          </>
        )}
      </Loaded>
    </KeyFrame>
  );
}
