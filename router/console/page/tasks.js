export const tasks = () => ({ title: "" });
