namespace Kv.Interop;

/// <summary>The variables with which etcdctl logs in.</summary>
internal static class Login
{
    /// <summary>By default etcdctl allows 2 s for connecting and for the password's hash, which a busy machine can exceed.</summary>
    /// <param name="user">The name and password; empty for no login.</param>
    public static Dictionary<string, string> As(string user)
    {
        Dictionary<string, string> variables = new() { ["ETCDCTL_API"] = "3", ["ETCDCTL_DIAL_TIMEOUT"] = "30s" };
        if (user.Length > 0)
        {
            variables["ETCDCTL_USER"] = user;
        }

        return variables;
    }
}
