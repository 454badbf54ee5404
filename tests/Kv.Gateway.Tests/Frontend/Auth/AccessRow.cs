namespace Kv.Gateway.Tests.Auth;

/// <summary>The callers that may make a request while auth is on.</summary>
public enum Allowed
{
    /// <summary>No credential is needed, and the answer has no stored data.</summary>
    Anyone,

    /// <summary>Every user. The answer leaves out what the user may not read.</summary>
    Users,

    /// <summary>Root, and perhaps the tenant whose data the request names.</summary>
    Owner,

    /// <summary>The request cannot carry a credential, so it works only while auth is off.</summary>
    Nobody,
}

/// <summary>A route's classification, and a valid request for it.</summary>
/// <param name="Route">The route's name in the product's table.</param>
/// <param name="Request">A template for <see cref="AccessHost.Fill"/>. Each section of <see cref="AccessTable"/> describes its form.</param>
/// <param name="Error">A part of the error that a permitted caller may get, where a success would need more than one member or request.</param>
/// <param name="Shows">Whether root's answer has a marker.</param>
/// <param name="Missing">A part of the error that another tenant gets in place of a refusal: that of something that does not exist.</param>
internal sealed record AccessRow(string Route, Allowed Allowed, string Request = "", string? Error = null, bool Shows = false, string? Missing = null);
