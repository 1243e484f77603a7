import { usePoll } from "../../api/use_poll";
import { links, navigate } from "../../state/location";
import { session, useWritable } from "../../state/session";
import { OpenForm } from "../../ui/controls";
import { Card, Empty, Page } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Badge } from "../../ui/status";
import { Table } from "../../ui/table";
import { Ago, Optional, Text } from "../../ui/text";

export function ConfigList() {
  const polled = usePoll("/api/configs", {});
  const button = useWritable() ? "Open or create" : "Open";
  return (
    <Page
      title="Config"
      description="Key prefixes that are published as releases"
      actions={<OpenForm label="Config prefix" button={button} onOpen={(prefix) => navigate(links.config(prefix))} />}
    >
      <Loaded from={polled} ifDenied="To open a prefix that you may read, enter it above.">
        {({ configs }) =>
          configs.length === 0 ? (
            <Empty
              icon="config"
              title={session.value?.user ? "Nothing is published that you may read" : "Nothing has been published yet"}
              command='config publish config/orders/ app.yaml -m "First release"'
            >
              Enter a prefix such as config/orders/ above, or publish files from the command line.
            </Empty>
          ) : (
            <Card>
              <Table
                label="Config prefixes"
                rows={configs}
                rowKey={(config) => config.prefix}
                columns={[
                  {
                    title: "Prefix",
                    cell: ({ prefix }) => (
                      <a class="strong" href={links.config(prefix)}>
                        <Text value={prefix} />
                      </a>
                    ),
                  },
                  {
                    title: "Release",
                    cell: ({ live, canary, problem }) => (
                      <span class="tags">
                        {problem && <Badge tone="bad">unreadable</Badge>}
                        {live && <Badge tone="good">Release {live.number}</Badge>}
                        {canary && (
                          <Badge tone="info" icon="flag">
                            Canary of release {canary.number}
                          </Badge>
                        )}
                      </span>
                    ),
                  },
                  {
                    title: "Message",
                    cell: ({ live, problem }) => <Optional value={problem || (live?.message ?? "")} />,
                  },
                  { title: "Author", cell: ({ live }) => <Optional value={live?.author ?? ""} /> },
                  { title: "Published", cell: ({ live }) => <Ago ms={live?.time_ms ?? null} /> },
                ]}
              />
            </Card>
          )
        }
      </Loaded>
    </Page>
  );
}
