using System.Net;
using System.Net.Sockets;
using DnsClient;
using DnsClient.Protocol;

namespace Kv.Gateway.Config;

/// <summary>Resolves SRV records with the DnsClient library, as .NET itself only resolves addresses.</summary>
/// <param name="server">The DNS server; null for the system's.</param>
/// <param name="search">How short names are expanded; null for the system's settings.</param>
internal sealed class DnsSrvResolver(IPEndPoint? server, DnsSearch? search = null) : IDnsSrvResolver
{
    private readonly DnsSearch _search = search ?? DnsSearch.OfSystem();
    private readonly LookupClient _client = new(Options(server));

    /// <inheritdoc/>
    public async Task<IReadOnlyList<SrvRecord>> ServicesAsync(string name) =>
        [.. (await SearchAsync(name, QueryType.SRV).ConfigureAwait(false)).OfType<DnsClient.Protocol.SrvRecord>()
            .OrderBy(static record => record.Priority)
            .Select(static record => new SrvRecord(record.Target.Value.TrimEnd('.'), record.Port))];

    /// <inheritdoc/>
    public async Task<IReadOnlyList<IPAddress>> AddressesAsync(string host)
    {
        if (IPAddress.TryParse(host, out var address))
        {
            return [address];
        }

        if (server is null || host == "localhost")
        {
            try
            {
                return await Dns.GetHostAddressesAsync(host).ConfigureAwait(false);
            }
            catch (SocketException unknown)
            {
                throw new IOException($"lookup {host}: {unknown.Message}", unknown);
            }
        }

        var four = await SearchAsync(host, QueryType.A).ConfigureAwait(false);
        var six = await SearchAsync(host, QueryType.AAAA).ConfigureAwait(false);
        return [.. four.Concat(six).OfType<DnsClient.Protocol.AddressRecord>().Select(static record => record.Address)];
    }

    /// <summary>Queries each expansion of a short name until one has records.</summary>
    private async Task<IReadOnlyList<DnsResourceRecord>> SearchAsync(string name, QueryType type)
    {
        IOException? unanswered = null;
        foreach (var full in _search.NamesFor(name))
        {
            try
            {
                if (await AskAsync(full, type).ConfigureAwait(false) is { Count: > 0 } found)
                {
                    return found;
                }
            }
            catch (IOException failed)
            {
                unanswered ??= failed;
            }
        }

        if (unanswered is not null)
        {
            throw unanswered;
        }

        return [];
    }

    private async Task<IReadOnlyList<DnsResourceRecord>> AskAsync(string name, QueryType type)
    {
        try
        {
            var answer = await _client.QueryAsync(name, type).ConfigureAwait(false);
            return !answer.HasError || answer.Header.ResponseCode == DnsHeaderResponseCode.NotExistentDomain
                ? answer.Answers
                : throw new IOException($"lookup {name.TrimEnd('.')}: {answer.ErrorMessage}");
        }
        catch (DnsResponseException failed)
        {
            throw new IOException($"lookup {name.TrimEnd('.')}: {failed.DnsError}", failed);
        }
    }

    private static LookupClientOptions Options(IPEndPoint? server)
    {
        var options = server is null ? new LookupClientOptions() : new LookupClientOptions(server);
        (options.UseCache, options.Timeout, options.Retries) = (false, TimeSpan.FromSeconds(2), 1);
        return options;
    }
}
