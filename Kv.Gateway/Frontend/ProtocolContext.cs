using Kv.Actors.Metrics;
using Kv.Actors.Node;
using Kv.Gateway.Audit;
using Kv.Gateway.Auth;
using Kv.Gateway.Config;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Logging;

namespace Kv.Gateway;

/// <summary>The services that all protocols of a member share. Those that need the node are created on first use.</summary>
internal sealed class ProtocolContext : IDisposable
{
    private readonly Lazy<Authenticator> _authenticator;
    private readonly Lazy<RequestAuthorizer> _authorizer;
    private readonly Lazy<PasswordHasher> _passwords;
    private readonly Lazy<MemberInsight> _insight;
    private readonly AuditLog? _auditLog;

    /// <exception cref="IOException">The audit log cannot be opened.</exception>
    public ProtocolContext(KvServerOptions options, Func<KvNode> node, NodeMetrics metrics, ILoggerFactory logs, ILogger log, CancellationToken stopping)
    {
        (Options, Node, Metrics, Logs, Log, Stopping) = (options, node, metrics, logs, log, stopping);
        _authenticator = new(() => new Authenticator(node(), Clock) { Passwords = Passwords, FailedLogins = FailedLogins });
        _authorizer = new(() => new RequestAuthorizer(node(), Authenticator));
        _passwords = new(() => new PasswordHasher(node().Settings.Auth.BcryptCost));
        _insight = new(() => new MemberInsight(node()));
        FailedLogins = new FailedLogins(logs.CreateLogger<FailedLogins>(), Clock);
        Browsers = BrowserGuard.Of(options, MemberClientUrls);
        Memory = new TransitMemory(node, log);
        Samples = options.EnableUi ? new CallSamples(client => Authorizer.FindUser(client), Clock) : null;
        if (options.Audit is { } audit)
        {
            var (file, authors) = (AuditLog.Open(audit, metrics, log), new ChangeAuthors());      // opened at once, so that a member cannot start without it
            (_auditLog, Authors, Audit) = (file, authors, new(() => new AuditTrail(file, authors, node(), Authorizer.FindUser, Clock, ErrorMap.Text)));
        }
    }

    public KvServerOptions Options { get; }

    /// <summary>Returns the node. It throws until the node has started.</summary>
    public Func<KvNode> Node { get; }

    public NodeMetrics Metrics { get; }

    /// <summary>Creates loggers for services and libraries.</summary>
    public ILoggerFactory Logs { get; }

    /// <summary>The gateway's own logger.</summary>
    public ILogger Log { get; }

    /// <summary>Null for an embedded member, whose log belongs to the application.</summary>
    public RecentWarnings? Warnings { get; init; }

    /// <summary>False if an application's web server serves the member.</summary>
    public bool HasOwnListeners { get; init; }

    /// <summary>Null unless one of the member's own listeners for clients has TLS.</summary>
    public ClientTls? ClientTls { get; init; }

    /// <summary>Completes when the listeners for clients are open. Those for metrics open earlier.</summary>
    public TaskCompletionSource Listening { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TimeProvider Clock { get; } = TimeProvider.System;

    /// <summary>Cancelled before the listeners close, so that open streams do not delay the shutdown.</summary>
    public CancellationToken Stopping { get; }

    /// <summary>Authenticates callers. The first use reads the keys for tokens, and throws if they are invalid.</summary>
    public Authenticator Authenticator => _authenticator.Value;

    /// <summary>Authorizes the calls of etcd's services.</summary>
    public RequestAuthorizer Authorizer => _authorizer.Value;

    /// <summary>Hashes and verifies passwords.</summary>
    public PasswordHasher Passwords => _passwords.Value;

    public FailedLogins FailedLogins { get; }

    public ClientErrors ClientErrors { get; } = new(TimeProvider.System);

    /// <summary>Read access to the node's internals. There is a single instance, because it holds the revision times.</summary>
    public MemberInsight Insight => _insight.Value;

    /// <summary>Enforces <c>--cors</c> and <c>--host-whitelist</c> in front of all protocols.</summary>
    public BrowserGuard Browsers { get; }

    /// <summary>Counts the bytes of responses that clients have not read yet.</summary>
    public ResponseMemory Memory { get; }

    /// <summary>A sample of the recent calls of all protocols; null when the web UI is off.</summary>
    public CallSamples? Samples { get; }

    /// <summary>Writes the audit log; null when it is off.</summary>
    public Lazy<AuditTrail>? Audit { get; }

    /// <summary>The authors of this member's newest changes; null when the audit log is off.</summary>
    public ChangeAuthors? Authors { get; }

    /// <summary>Wraps an HTTP handler so that the changes it makes are written to the audit log, if there is one.</summary>
    /// <param name="handler">Serves the requests.</param>
    /// <param name="rules">The rules of its API; null for <see cref="AuditRules.Default"/>.</param>
    public RequestDelegate Audited(RequestDelegate handler, AuditRules? rules = null) =>
        Audit is { } audit ? http => audit.Value.RecordAsync(http, handler, rules ?? AuditRules.Default) : handler;

    /// <summary>Creates the metrics of <see cref="Memory"/>. The node must have started.</summary>
    public void PublishLimits() => Node().Refusals.Publish(TransitMemory.Name, () => Memory.Held, () => Memory.Limit);

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_passwords.IsValueCreated)
        {
            _passwords.Value.Dispose();
        }

        _auditLog?.Dispose();
    }

    /// <summary>The listeners for metrics open before the node has started.</summary>
    private IEnumerable<string> MemberClientUrls() =>
        Listening.Task.IsCompletedSuccessfully ? Node().PublishedState.Current.Members.All.SelectMany(static member => member.ClientUrls) : [];
}
