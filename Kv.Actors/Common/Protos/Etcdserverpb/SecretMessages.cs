using Google.Protobuf;

namespace Kv.Actors.Protos.Etcdserverpb;

// Messages with passwords, hashes or tokens print only their type in ToString, even when nested in other messages.

public partial class AuthenticateRequest : ICustomDiagnosticMessage
{
    /// <inheritdoc/>
    public string ToDiagnosticString() => nameof(AuthenticateRequest);
}

public partial class AuthenticateResponse : ICustomDiagnosticMessage
{
    /// <inheritdoc/>
    public string ToDiagnosticString() => nameof(AuthenticateResponse);
}

public partial class AuthUserAddRequest : ICustomDiagnosticMessage
{
    /// <inheritdoc/>
    public string ToDiagnosticString() => nameof(AuthUserAddRequest);
}

public partial class AuthUserChangePasswordRequest : ICustomDiagnosticMessage
{
    /// <inheritdoc/>
    public string ToDiagnosticString() => nameof(AuthUserChangePasswordRequest);
}
