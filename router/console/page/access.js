export const access = () => ({ title: "" });
