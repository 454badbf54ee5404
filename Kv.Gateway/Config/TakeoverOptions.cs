namespace Kv.Gateway.Config;

/// <summary>The etcd cluster that a new cluster takes over from, and the credentials for it.</summary>
/// <param name="Endpoints">Client URLs, at least one.</param>
/// <param name="CaFile">CA of that cluster's certificates; empty for the system's CAs.</param>
/// <param name="CertFile">Client certificate; empty for none.</param>
/// <param name="KeyFile">Key of the client certificate.</param>
/// <param name="User">User with the role root; empty for none.</param>
/// <param name="PasswordFile">File whose first line is the user's password.</param>
public sealed record TakeoverOptions(IReadOnlyList<KvUrl> Endpoints, string CaFile, string CertFile, string KeyFile, string User, string PasswordFile)
{
    /// <summary>Reads the user's password; empty without a user.</summary>
    /// <exception cref="IOException">Its file cannot be read.</exception>
    internal string ReadPassword() => User.Length > 0 ? File.ReadLines(PasswordFile).FirstOrDefault() ?? "" : "";

    /// <summary>Reads the flags.</summary>
    /// <param name="options">The result; null when nothing is to be taken over.</param>
    /// <returns>Null on success; otherwise the error.</returns>
    internal static string? Read(FlagValues flags, out TakeoverOptions? options)
    {
        options = null;
        var endpoints = flags.Urls("take-over-from");
        var read = new TakeoverOptions(
            endpoints, flags.Text("take-over-cacert"), flags.Text("take-over-cert"), flags.Text("take-over-key"),
            flags.Text("take-over-user"), flags.Text("take-over-password-file"));
        if (endpoints.Count == 0)
        {
            return string.Concat(read.CaFile, read.CertFile, read.KeyFile, read.User, read.PasswordFile).Length > 0
                ? "--take-over-… needs --take-over-from, the etcd to take over from"
                : null;
        }

        options = read;
        return endpoints.FirstOrDefault(static url => url.IsUnix || !url.IsConnectable) is { } unreachable
            ? $"--take-over-from cannot be {unreachable}: it must list client URLs of an etcd, as http://HOST:PORT"
            : read.CertFile.Length > 0 != read.KeyFile.Length > 0 ? "--take-over-cert and --take-over-key must be set together"
            : read.User.Length > 0 != read.PasswordFile.Length > 0 ? "--take-over-user and --take-over-password-file must be set together"
            : null;
    }
}
