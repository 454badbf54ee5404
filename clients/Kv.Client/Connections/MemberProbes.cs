using System.Net.Sockets;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Client.Connections;

/// <summary>Probes members with <c>MemberList</c>, which every user may call and which a member answers from its own state.</summary>
/// <param name="endpoints">The members.</param>
/// <param name="tokens">The user's token; null without a user.</param>
internal sealed class MemberProbes(Endpoint[] endpoints, TokenSource? tokens) : IProbedMembers
{
    /// <inheritdoc/>
    public async Task<ProbeResult> ProbeAsync(int endpoint, CancellationToken cancellationToken)
    {
        var token = tokens?.Known;                               // a probe cannot wait for a token: the member asked for it may be the silent one
        try
        {
            var answer = await endpoints[endpoint].CallAsync(
                Rpcs.Probe, new MemberListRequest(), [new("hasleader", "true"), .. token ?? []], cancellationToken).ConfigureAwait(false);
            return new ProbeResult(Trouble: null, answer.Header?.RaftTerm ?? 0);
        }
        catch (RpcException failure)
        {
            var kind = CallFailures.Classify(failure);
            if (kind == CallFailure.TokenRejected && token is not null)
            {
                _ = RenewTokenAsync(tokens!, token);
            }

            // A member checks for a leader before it checks the user, so a refusal shows that it has a leader.
            return new ProbeResult(kind is CallFailure.Refused or CallFailure.TokenRejected ? null : failure.Status.Detail);
        }
        catch (Exception failure) when (failure is HttpRequestException or IOException or SocketException
            or OperationCanceledException or ObjectDisposedException)
        {
            return new ProbeResult(failure.Message);
        }
    }

    /// <inheritdoc/>
    public void Reconnect(int endpoint) => endpoints[endpoint].Reconnect();

    /// <summary>Replaces an expired token, so that a client that only watches does not fill the server's log with refused probes.</summary>
    private static async Task RenewTokenAsync(TokenSource tokens, Metadata expired)
    {
        tokens.Reject(expired);

        // After a failure the next call authenticates again, and reports the failure to its caller.
        await ((Task)tokens.GetAsync(CancellationToken.None).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
