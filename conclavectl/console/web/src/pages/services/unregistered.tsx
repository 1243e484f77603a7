import { shellWord } from "../../text/visible";
import { Empty } from "../../ui/layout";
import { Text } from "../../ui/text";

/** Suggests `service register` only for the registry that it writes to. */
export function Unregistered({ title, service, prefix }: { title: string; service: string; prefix: string }) {
  return prefix === "/services/" ? (
    <Empty icon="services" title={title} command={`service register ${shellWord(service)} 10.0.0.7:8000`}>
      Instances appear here as soon as they register, through the SDK or the command line.
    </Empty>
  ) : (
    <Empty icon="services" title={title}>
      Instances appear here as soon as they register below <Text value={prefix} />.
    </Empty>
  );
}
