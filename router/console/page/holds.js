export const holds = () => ({ title: "" });
