import type { LocalizedMessage } from "./text.ts";

/** Messages for the page of receivers and silences. */
export const NOTIFICATION_MESSAGES = {
  noReceivers: {
    en: "Problems are not sent anywhere yet. Add a receiver to get them by webhook, Slack, ntfy or email.",
    ru: "Сообщения о проблемах пока никуда не отправляются. Добавьте получателя: вебхук, Slack, ntfy или почту.",
    zh: "问题尚未发送到任何地方。添加接收方，即可通过 webhook、Slack、ntfy 或邮件接收。",
  },
  addReceiver: { en: "Add receiver", ru: "Добавить получателя", zh: "添加接收方" },
  receiverNameHint: {
    en: "Replaces a receiver of the same name",
    ru: "Заменяет получателя с тем же именем",
    zh: "将替换同名的接收方",
  },
  receiverSecret: {
    en: "Token or password (optional)",
    ru: "Токен или пароль (необязательно)",
    zh: "令牌或密码（可选）",
  },
  receiverDelay: { en: "Delay", ru: "Задержка", zh: "延迟" },
  receiverLinks: {
    en: "Address of this UI, for links",
    ru: "Адрес этого интерфейса для ссылок",
    zh: "此界面的地址，用于链接",
  },
  emailFrom: { en: "From", ru: "От кого", zh: "发件人" },
  emailTo: { en: "To", ru: "Кому", zh: "收件人" },
  includeLogs: {
    en: "Include log lines and check output, which may contain secrets",
    ru: "Добавлять строки журнала и вывод проверок (могут содержать секреты)",
    zh: "附带日志行和检查输出（可能包含机密信息）",
  },
  criticalOnly: {
    en: "Only critical problems",
    ru: "Только критические проблемы",
    zh: "仅严重问题",
  },
  pendingNotices: {
    en: "Waiting to be sent: {n}",
    ru: "Ожидают отправки: {n}",
    zh: "等待发送：{n}",
  },
  sendTest: { en: "Send test", ru: "Проверить", zh: "发送测试" },
  testDelivered: {
    en: "{name} accepted the test message: {response}",
    ru: "Получатель {name} принял тестовое сообщение: {response}",
    zh: "{name} 已接收测试消息：{response}",
  },
  testNotDelivered: {
    en: "The test message did not reach {name}: {response}",
    ru: "Тестовое сообщение не дошло до {name}: {response}",
    zh: "测试消息未送达 {name}：{response}",
  },
  removeReceiverEffect: {
    en: "It gets no more messages, and its URL and secret are deleted.",
    ru: "Он перестанет получать сообщения, а его URL и секрет будут удалены.",
    zh: "它将不再收到消息，其 URL 和密钥将被删除。",
  },
  silences: { en: "Silences", ru: "Паузы уведомлений", zh: "静默" },
  silenceUnmatched: {
    en: "Nothing matches {name} now. If it is mistyped, end this silence.",
    ru: "Сейчас ничто не соответствует {name}. Если это опечатка, завершите паузу.",
    zh: "当前没有与 {name} 匹配的对象。如果输入有误，请结束此静默。",
  },
  noSilences: {
    en: "Nothing is silenced. A silence holds back messages during planned work.",
    ru: "Пауз нет. Пауза задерживает сообщения на время плановых работ.",
    zh: "没有静默。静默可在计划维护期间暂缓发送消息。",
  },
  addSilence: { en: "Add silence", ru: "Добавить паузу", zh: "添加静默" },
  endSilence: { en: "End now", ru: "Завершить", zh: "立即结束" },
  silenceMatch: {
    en: "Service, project, namespace, node or volume, or “all”",
    ru: "Сервис, проект, пространство имён, узел, том или «all»",
    zh: "服务、项目、命名空间、节点、卷或“all”",
  },
  silenceDuration: { en: "Duration", ru: "Длительность", zh: "时长" },
  silencedUntil: { en: "Until", ru: "До", zh: "截至" },
} as const satisfies Record<string, LocalizedMessage>;
