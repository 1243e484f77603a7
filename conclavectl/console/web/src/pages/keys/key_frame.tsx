import type { ComponentChildren } from "preact";
import type { EncodedKey } from "../../api/types";
import { links } from "../../state/location";
import { keyText } from "../../text/visible";
import { Page, Tabs } from "../../ui/layout";
import { crumbsAbove } from "./crumbs";

interface KeyFrameProps {
  name: EncodedKey;
  tab: "value" | "history";
  actions?: ComponentChildren;
  children: ComponentChildren;
}

export function KeyFrame({ name, tab, actions, children }: KeyFrameProps) {
  const tabs = [
    { id: "value", label: "Value", href: links.key(name) },
    { id: "history", label: "History", href: links.keyHistory(name) },
  ];
  return (
    <Page title={keyText(name)} crumbs={crumbsAbove(name)} actions={actions}>
      <Tabs current={tab} tabs={tabs} />
      {children}
    </Page>
  );
}
