import type { Release } from "../../api/types";
import { usePoll } from "../../api/use_poll";
import { links } from "../../state/location";
import { shellWord } from "../../text/visible";
import { Card, Empty } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Table } from "../../ui/table";
import { Ago, Optional, Text } from "../../ui/text";
import { ReleaseState } from "./release_parts";

function Message({ message, rollback_of: restored, note }: Release) {
  return (
    <>
      <Optional value={message} />
      {restored !== null && <div class="detail">Restores release {restored}</div>}
      {note && (
        <div class="detail">
          <Text value={note} multiline />
        </div>
      )}
    </>
  );
}

export function History({ prefix }: { prefix: string }) {
  const polled = usePoll("/api/config/history", { prefix });
  return (
    <Loaded from={polled}>
      {({ releases }) =>
        releases.length === 0 ? (
          <Empty
            icon="clock"
            title="This prefix has no releases"
            command={`config publish ${shellWord(prefix)} app.yaml -m "First release"`}
          >
            Each published release is listed here, and can be restored later.
          </Empty>
        ) : (
          <Card>
            <Table
              label="Releases"
              rows={releases}
              rowKey={(release) => release.number}
              columns={[
                {
                  title: "Release",
                  cell: ({ number }) => (
                    <a class="strong nowrap" href={links.release(prefix, number)}>
                      Release {number}
                    </a>
                  ),
                },
                { title: "State", cell: (release) => <ReleaseState release={release} /> },
                { title: "Message", cell: (release) => <Message {...release} /> },
                { title: "Author", cell: ({ author }) => <Optional value={author} /> },
                { title: "Published", cell: (release) => <Ago ms={release.time_ms} /> },
              ]}
            />
          </Card>
        )
      }
    </Loaded>
  );
}
