using System.Runtime.InteropServices;
using Kv.Actors.Model;

namespace Kv.Actors.Overload;

/// <summary>Counts the requests that each client has sent in about the last two seconds. It has no clock and no lock.</summary>
/// <remarks>A queue cannot tell a quiet client from a thousand loud ones, because each of them has hardly one request in it.</remarks>
internal sealed class ClientRates
{
    private const int LeastLoudRequests = 4;

    private static readonly TimeSpan _halfLife = TimeSpan.FromSeconds(1);

    private readonly Dictionary<object, long> _requests = [];
    private long _sum, _squares;
    private MonotonicTime _halved;

    /// <summary>The number of clients that send most of the requests; at least 1.</summary>
    public long LoudClients => _sum == 0 ? 1 : (long)Math.Round((double)_sum * _sum / _squares);

    /// <summary>Whether a client sends less than half as many requests as the sender of the average request.</summary>
    public bool IsQuiet(object client) => AreFew(_requests.GetValueOrDefault(client));

    /// <summary>Counts a request.</summary>
    /// <returns>Whether its client is loud.</returns>
    public bool Count(object client, MonotonicTime now)
    {
        Decay(now);
        ref var requests = ref CollectionsMarshal.GetValueRefOrAddDefault(_requests, client, out _);
        _squares += (2 * requests) + 1;
        _sum++;
        requests++;
        return requests >= LeastLoudRequests && !AreFew(requests);
    }

    /// <summary>Forgets old requests, and the clients that have no others.</summary>
    private void Decay(MonotonicTime now)
    {
        var halvings = (int)Math.Min(now.Since(_halved).Ticks / _halfLife.Ticks, 63);
        if (halvings == 0)
        {
            return;
        }

        _halved = now;
        _sum = 0;
        _squares = 0;
        foreach (var client in _requests.Keys)
        {
            ref var requests = ref CollectionsMarshal.GetValueRefOrNullRef(_requests, client);
            requests >>= halvings;
            _sum += requests;
            _squares += requests * requests;
            if (requests == 0)
            {
                _requests.Remove(client);
            }
        }
    }

    private bool AreFew(long requests) => 2 * requests * _sum < _squares;
}
