using System.Net.Sockets;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Chaos.Servers;

/// <summary>The members' certificates for connections among themselves, in files that can be replaced while the members run.</summary>
internal sealed class PeerCertificates : IDisposable
{
    private const string Authority = "ca.pem", Cert = "cert.pem", Key = "key.pem";
    private static readonly TimeSpan s_answer = TimeSpan.FromSeconds(5);

    private readonly string _folder;
    private Certificates? _before;
    private Certificates _current = new();

    /// <summary>Creates a CA, and a certificate for each member.</summary>
    /// <param name="folder">For the members' files; a folder for each.</param>
    /// <param name="members">Their names.</param>
    public PeerCertificates(string folder, IEnumerable<string> members)
    {
        _folder = folder;
        foreach (var member in members)
        {
            Directory.CreateDirectory(Path.Combine(folder, member));
            Renew(member);
        }
    }

    /// <summary>The flags with which a member uses its files.</summary>
    public IEnumerable<string> FlagsOf(string member) =>
        [
            $"--peer-cert-file={In(member, Cert)}", $"--peer-key-file={In(member, Key)}",
            $"--peer-trusted-ca-file={In(member, Authority)}", "--peer-client-cert-auth",
        ];

    /// <summary>Creates a new CA, which issues all later certificates.</summary>
    public void ChangeAuthority()
    {
        _before?.Dispose();
        (_before, _current) = (_current, new Certificates());
    }

    /// <summary>Replaces a member's certificate, key and authority on disk.</summary>
    public void Renew(string member)
    {
        var (cert, key) = _current.Make(member, "127.0.0.1");
        foreach (var (from, to) in ((string, string)[])[(_current.AuthorityFile, Authority), (cert, Cert), (key, Key)])
        {
            var half = In(member, to + ".new");
            File.Copy(from, half);
            File.Move(half, In(member, to), overwrite: true);
        }
    }

    /// <summary>Connects to a member as a peer: first with a certificate of the current CA, then with a certificate of the previous CA.</summary>
    /// <returns>The problem; null if the first connection was served and the second refused.</returns>
    public async Task<string?> WhyNotRenewedAsync(KvServer member, TimeSpan patience)
    {
        if (!await Eventually.HoldsWithinAsync(patience, () => ServesAsync(member, _current)))
        {
            return $"{member.Name} has not served its peers with the renewed certificates within {patience.TotalSeconds}s";
        }

        return _before is { } before && await ServesAsync(member, before) ? $"{member.Name} still accepts the certificates of before the renewal" : null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _before?.Dispose();
        _current.Dispose();
    }

    private string In(string member, string file) => Path.Combine(_folder, member, file);

    private async Task<bool> ServesAsync(KvServer member, Certificates issuer)
    {
        using var client = new HttpClient(new SocketsHttpHandler { SslOptions = _current.ForClient(issuer.Make("asker", "127.0.0.1")) }) { Timeout = s_answer };
        try
        {
            using var answer = await client.GetAsync(new Uri($"https://127.0.0.1:{member.PeerPort}/version"));
            return answer.IsSuccessStatusCode;
        }
        catch (Exception refused) when (refused is HttpRequestException or SocketException or TaskCanceledException)
        {
            return false;
        }
    }
}
