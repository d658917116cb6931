export const files = () => ({ title: "" });
