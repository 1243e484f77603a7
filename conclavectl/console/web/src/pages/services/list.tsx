import type { Service } from "../../api/types";
import { usePoll } from "../../api/use_poll";
import { links, navigate, useQuery } from "../../state/location";
import { formatNumber } from "../../text/format";
import { Button, Form, SearchInput } from "../../ui/controls";
import { Card, Empty, Page } from "../../ui/layout";
import { Loaded } from "../../ui/loaded";
import { Pager, Table } from "../../ui/table";
import { Tags, Text } from "../../ui/text";
import { HealthCounts } from "./health";
import { OrphanedOverrides } from "./orphaned";
import { UnreadableRecords } from "./unreadable";
import { Unregistered } from "./unregistered";

const PAGE_SIZE = 100;

function Services({ services, filter, offset }: { services: Service[]; filter: string; offset: number }) {
  const matching = services.filter(({ name }) => name.toLowerCase().includes(filter.toLowerCase()));
  if (matching.length === 0) return <Empty icon="services" title="No service matches this name" />;
  return (
    <>
      <Card>
        <Table
          label="Services"
          rows={matching.slice(offset, offset + PAGE_SIZE)}
          rowKey={(service) => service.name}
          columns={[
            {
              title: "Service",
              cell: ({ name }) => (
                <a class="strong" href={links.service(name)}>
                  <Text value={name} />
                </a>
              ),
            },
            { title: "Instances", kind: "number", cell: (service) => formatNumber(service.instances) },
            { title: "Health", cell: (service) => <HealthCounts service={service} /> },
            { title: "Versions", cell: (service) => <Tags values={service.versions} limit={4} /> },
            { title: "Zones", cell: (service) => <Tags values={service.zones} limit={4} /> },
          ]}
        />
      </Card>
      <Pager offset={offset} size={PAGE_SIZE} total={matching.length} href={(to) => links.services(filter, to)} />
    </>
  );
}

export function ServiceList() {
  const query = useQuery();
  const filter = query.text("filter");
  const polled = usePoll("/api/services", {});
  const open = () => {
    const matching =
      polled.data?.services.filter(({ name }) => name.toLowerCase().includes(filter.toLowerCase())) ?? [];
    navigate(links.service((matching.length === 1 && matching[0]?.name) || filter));
  };
  const search = (
    <Form class="open-form" onSubmit={open}>
      <SearchInput
        label="Service name"
        value={filter}
        onValue={(text) => navigate(links.services(text), { replace: true })}
      />
      <Button disabled={!filter}>Open</Button>
    </Form>
  );
  return (
    <Page title="Services" description="Registered instances and their health" actions={search}>
      <Loaded from={polled} ifDenied="To open a service that you may read, enter its name above.">
        {({ services, prefix, stray_keys, orphaned_overrides }) => (
          <>
            {services.length === 0 ? (
              <Unregistered title="No services are registered" service="web" prefix={prefix} />
            ) : (
              <Services services={services} filter={filter} offset={query.number("offset")} />
            )}
            <OrphanedOverrides overrides={orphaned_overrides} />
            <UnreadableRecords records={stray_keys} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
