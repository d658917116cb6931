export const mirrors = () => ({ title: "" });
